"""One table of production conditions for both appliers, and for the plain tools that they replace.

table.py has the rows, changes.py their migrations, and conditions.py what happens around a migration. A scene (scene.py) is one row with one of the
tools (tools.py), in a database of its own. tenants.py and tenant_tools.py have the same for the rows with a schema per tenant.
"""
