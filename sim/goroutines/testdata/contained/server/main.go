// Command server fails once it has found a time zone.
package main

import "time"

func main() {
	if _, err := time.LoadLocation("Asia/Tokyo"); err == nil {
		panic("contained")
	}
}
