"""What SQL, Python code and single operations do, read without running them."""
