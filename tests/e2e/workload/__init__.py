"""Exported workloads, and drops that wait until an object is unused."""
