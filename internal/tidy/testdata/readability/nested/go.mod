module n
