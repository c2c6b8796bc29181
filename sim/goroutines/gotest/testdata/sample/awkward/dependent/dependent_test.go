package dependent

import _ "example.com/sample/untested"
