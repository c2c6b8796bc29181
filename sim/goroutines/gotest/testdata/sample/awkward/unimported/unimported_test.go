package unimported

import _ "example.com/sample/missing"
