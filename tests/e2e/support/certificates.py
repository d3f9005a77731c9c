"""Certificates for a test."""

import subprocess
from typing import Tuple


def self_signed(prefix: str, name: str, *, issued: str = "") -> Tuple[str, str]:
    """Writes PREFIX.crt and PREFIX.key for the host `name`, valid for two days from now or from the date `issued`."""
    certificate, key = f"{prefix}.crt", f"{prefix}.key"
    command = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2"]
    command += ["-subj", f"/CN={name}", "-addext", f"subjectAltName=DNS:{name}", "-keyout", key, "-out", certificate]
    subprocess.run(["faketime", issued, *command] if issued else command, check=True, capture_output=True)
    return certificate, key
