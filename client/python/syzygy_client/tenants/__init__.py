"""Stages, the quorum and the release gate for django-tenants.

The public schema is the *lead*: django-tenants records every migration there, so its history answers for all tenants. A migration that
permits a release reaches the lead last, and one that forbids a release reaches it first. :mod:`.fleet` keeps that order.

Only :mod:`.errors` can be imported without django-tenants.
"""
