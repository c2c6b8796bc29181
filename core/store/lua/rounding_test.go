package lua

import (
	"fmt"
	"math"
	"testing"
)

// The expected texts are those of Redis 8.8.
func TestLibraryAgreesWithC(t *testing.T) {
	for expression, want := range map[string]string{
		"math.floor(math.log10(1e15))":                 "15",
		"('%.17g'):format(0.7^9)":                      "0.040353606999999979",
		"('%.17g'):format(0.1^-3)":                     "999.99999999999989",
		"('%.17g'):format(0.1^0.37)":                   "0.42657951880159267",
		"('%.17g'):format(1.0001^1000)":                "1.1051653926032206",
		"('%.17g'):format(math.exp(300))":              "1.9424263952412558e+130",
		"('%.17g'):format(math.log(5e-324))":           "-744.44007192138122",
		"(-2)^1023 == -(2^1023) and 2^-1074 == 5e-324": "true",
		"2^1024 == math.huge and 0^0 == 1":             "true",
		"('2'):find('\\0c?%1()')":                      "nil",
		"('a\\0b.'):find('\\0b.')":                     "2",
		"#('%c'):format(0) .. #('%5c'):format(0)":      "04",
		"#string.dump(function() end) > 12":            "true",
		"string.dump(function() return 1 end) == string.dump(function() return 2 end)": "false",
		"(pcall(string.dump, type))": "false",
	} {
		if got := run(t, New(), "return "+expression, 1000); got != want {
			t.Errorf("%s is %s, want %s", expression, got, want)
		}
	}
}

func TestPowersOfTenHaveExactLogarithms(t *testing.T) {
	for exponent := -300; exponent <= 308; exponent++ {
		x, _ := parseNumber(fmt.Sprint("1e", exponent))
		if got := logarithm10(x); got != float64(exponent) {
			t.Errorf("log10(%v) is %v", x, got)
		}
		if got := power(10, float64(exponent)); math.Abs(got-x) > x*0x1p-52 {
			t.Errorf("10^%d is %v", exponent, got)
		}
	}
}
