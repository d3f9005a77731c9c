"""Tests the copies in both directions against a model that has one logical value per moved column.

Old and new code alternate on the same few rows and values, and the release is rolled back in the middle. The expressions are exact, so
after every write each release must read the last acknowledged one, whichever release made it.

    shapes      how each release spells a value, and the expressions between them
    cases       generate a table and its migration from a seed
    trial       the model, the statements of both releases, and one case's release
"""
