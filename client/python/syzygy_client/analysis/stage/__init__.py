"""The stage of one operation, and the settings that override it."""
