"""Tests that `split` and the printed advice never spoil a release that is already safe as it is written.

The *control* runs the author's file unchanged, in one transaction and in the author's stage. The releases send their requests after
every statement, also inside a transaction. Whenever the control fails no request and loses no write, neither may any result that `check`
accepts, whichever true answers and fixes lead to it. At least one of them must lead to a result.

    cases       generate a release from a seed
    advice      follow each fix of `split` that is true of the release
    trial       run the control and each result
"""
