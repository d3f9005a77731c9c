"""The project's own build, packaging and test tools."""
