"""The names that suggest a credential."""

import re

CREDENTIAL_PARAMETER = re.compile(
    r"(password|passwd|secret|(api|app|access)[-_]?key|(access|api|auth|private|session)[-_]?token)$", re.IGNORECASE
)
"""Only unambiguous names: without its `key` or `page_token`, a URL would name another resource."""
CREDENTIAL_HEADER = re.compile(
    r"auth|cookie|credential|[cx]srf|key|password|secret|session|signature|token", re.IGNORECASE
)
