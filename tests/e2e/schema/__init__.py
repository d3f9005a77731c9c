"""Tests of the commands that read a real schema: schema, drift, verify --down and check --rows."""
