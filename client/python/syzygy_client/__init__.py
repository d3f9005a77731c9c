"""Django's ``migrate`` in many regions at once, on a Syzygy daemon.

The import name differs from django-syzygy's ``syzygy``, so that both can be installed. As a Django app, this package provides ``migrate``,
``makemigrations`` and the ``syzygy*`` commands. :class:`syzygy_client.quorum.SyzygyQuorum` is a quorum backend for django-syzygy.
"""

__version__ = "0.9.0"
