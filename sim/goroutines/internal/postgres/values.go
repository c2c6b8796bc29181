package postgres

import (
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ember-cluster/ember/sim/story"
)

// The object IDs of the types whose binary format the story can read.
const (
	typeBool, typeBigint, typeSmallint, typeInteger = 16, 20, 21, 23
	typeReal, typeDouble, typeNumeric               = 700, 701, 1700
	typeTimestamp, typeTimestampTZ                  = 1114, 1184
	typeUUID, typeJSONB                             = 2950, 3802

	typeBoolArray, typeSmallintArray, typeIntegerArray, typeBigintArray = 1000, 1005, 1007, 1016
	typeTextArray, typeTimestampTZArray, typeUUIDArray, typeJSONBArray  = 1009, 1185, 2951, 3807
)

// formatValues returns values as SQL writes them. A single format applies to all, and the format 1
// is binary.
func formatValues(values [][]byte, types, formats []int64) (texts []string) {
	at := func(list []int64, i int) int64 {
		if i < len(list) {
			return list[i]
		}
		return 0
	}
	for i, value := range values {
		format := at(formats, i)
		if len(formats) == 1 {
			format = formats[0]
		}
		if format == 1 {
			texts = append(texts, formatBinary(value, at(types, i)))
		} else {
			texts = append(texts, formatText(value))
		}
	}
	return texts
}

func formatText(value []byte) string {
	const width = 48
	text := string(value)
	isBinary := !utf8.ValidString(text) || strings.ContainsRune(text, 0)
	isNumber := text != "" && strings.Trim(text, "-.0123456789") == "" && !strings.Contains(text[1:], "-")
	switch {
	case value == nil:
		return "NULL"
	case isBinary:
		return "'" + story.Shorten(fmt.Sprintf(`\x%.*x`, width, value), width) + "'"
	case isNumber:
		return story.Shorten(text, width)
	}
	return "'" + story.Shorten(text, width) + "'"
}

func formatBinary(value fields, id int64) string {
	const postgresEpoch = 946684800 // in Unix time
	if len(value) == 0 {
		return formatText(value)
	}
	switch id {
	case typeBool:
		return strconv.FormatBool(value[0] != 0)
	case typeSmallint, typeInteger, typeBigint:
		return strconv.FormatInt(value.number(min(len(value), 8)), 10)
	case typeReal:
		return fmt.Sprint(math.Float32frombits(uint32(value.number(4))))
	case typeDouble:
		return fmt.Sprint(math.Float64frombits(uint64(value.number(8))))
	case typeNumeric:
		return formatNumeric(value)
	case typeTimestamp, typeTimestampTZ:
		return time.UnixMicro(value.number(8) + postgresEpoch*1e6).UTC().Format("'2006-01-02 15:04:05.999999'")
	case typeUUID:
		return fmt.Sprintf("'%x-%x-%x-%x-%x'", value.bytes(4), value.bytes(2), value.bytes(2), value.bytes(2), value.bytes(6))
	case typeJSONB:
		return formatText(value[1:]) // after its version
	case typeBoolArray, typeSmallintArray, typeIntegerArray, typeBigintArray,
		typeTextArray, typeTimestampTZArray, typeUUIDArray, typeJSONBArray:
		return formatArray(value)
	}
	return formatText(value)
}

// formatNumeric reads digits of the base 10,000.
func formatNumeric(f fields) string {
	const positive, negative, mostDigits = 0, 0x4000, 12
	digits, weight, sign, scale := f.count(), f.number(2), f.count(), f.count()
	if sign != positive && sign != negative || digits > mostDigits || weight > mostDigits || weight < -mostDigits {
		return "a number"
	}
	text := "0"
	for range digits {
		text += fmt.Sprintf("%04d", f.count())
	}
	n, _ := new(big.Rat).SetString(fmt.Sprint(text, "e", 4*(weight+1-int64(digits))))
	if sign == negative {
		n.Neg(n)
	}
	return n.FloatString(min(scale, 4*mostDigits))
}

func formatArray(f fields) string {
	const width = 48
	dimensions, _, element := int(f.number(4)), f.number(4), f.number(4)
	f.bytes(8 * int(uint8(dimensions))) // their bounds
	var texts []string
	for len(f) > 0 && len(texts) < width {
		texts = append(texts, formatBinary(readValue(&f), element))
	}
	return "ARRAY[" + story.Shorten(strings.Join(texts, ", "), width) + "]"
}
