"""What deploy/ offers: charts, pipelines and monitoring."""
