"""Needs the section [rails] of packages.txt. ./dev check capture runs it."""
