"""The command line in daily use and on call."""
