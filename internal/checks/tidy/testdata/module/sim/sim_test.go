package sim

import _ "example.com/fixture/core/wire" // want dependency
