"""The README and the manual."""
