# Judges the status of a cluster, for `nokv status` and for the page.
