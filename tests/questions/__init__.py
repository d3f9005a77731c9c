"""One example of every question that check and split ask. See README.md."""
