"""Takes the removal of a field or model back, for ``makemigrations``. The result works whether a database has run the removal or not.

- ``returning`` finds what is in the models again, and the operations that removed it.
- ``planning`` decides the edits and the new migrations, ``editing`` changes the text of a file, and ``command`` asks and writes.
- ``database.missing_objects`` and ``database.postponed_operations`` are what those migrations do in ``migrate``.

The removal's file becomes an empty pre-deploy migration. Once that is recorded, no image of the earlier release can run the drop.
"""
