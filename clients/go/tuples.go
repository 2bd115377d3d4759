package nokv

import (
	"encoding/binary"
	"math"
	"math/bits"
	"reflect"
	"strings"
	"unicode/utf8"
)

const (
	nullCode, bytesCode, stringCode, nestedCode = 0, 1, 2, 5
	zeroCode, doubleCode, falseCode, trueCode   = 0x14, 0x21, 0x26, 0x27

	escapedNull = "\x00\xff"
	signBit     = 1 << 63
)

// Pack returns a tuple key in FoundationDB's encoding: the keys sort like the tuples. A part is
// nil, []byte, a string in UTF-8, []any, an integer that fits into int64, a float64 other than NaN,
// or a bool.
func Pack(parts ...any) (string, error) {
	key, err := appendParts(nil, parts, "\x00")
	return string(key), err
}

// MustPack is like Pack, but panics instead of returning an error.
func MustPack(parts ...any) string {
	key, err := Pack(parts...)
	if err != nil {
		panic(err)
	}
	return key
}

// Unpack decodes the result of Pack. Integers become int64.
func Unpack(key string) ([]any, error) {
	parts, from := []any{}, tupleReader{rest: key}
	for from.rest != "" && !from.isBad {
		parts = append(parts, from.part())
	}
	if from.isBad {
		return nil, newError(ErrInvalidArgument, "the key %q is not a tuple", key)
	}
	return parts, nil
}

// mayEndWithTerminator reports that byte FF could continue a string, bytes or an inner tuple.
func mayEndWithTerminator(key string) bool {
	return strings.HasSuffix(key, "\x00") &&
		strings.ContainsAny(key, string([]byte{bytesCode, stringCode, nestedCode}))
}

func appendParts(key []byte, parts []any, null string) (_ []byte, err error) {
	for _, part := range parts {
		nested, isNested := part.([]any)
		switch value := reflect.ValueOf(part); {
		case part == nil:
			key = append(key, null...)
		case isNested:
			if key, err = appendParts(append(key, nestedCode), nested, escapedNull); err != nil {
				return nil, err
			}
			key = append(key, 0)
		case value.Kind() == reflect.Slice && value.Type().Elem().Kind() == reflect.Uint8:
			key = appendText(append(key, bytesCode), string(value.Bytes()))
		case value.Kind() == reflect.String:
			if !utf8.ValidString(value.String()) {
				return nil, newError(ErrInvalidArgument,
					"a string in a tuple key must be Unicode, not %q; pass other bytes as []byte", part)
			}
			key = appendText(append(key, stringCode), value.String())
		case part == false:
			key = append(key, falseCode)
		case part == true:
			key = append(key, trueCode)
		case value.CanInt():
			key = appendInt(key, value.Int())
		case value.CanUint() && value.Uint() < signBit:
			key = appendInt(key, int64(value.Uint()))
		case value.Kind() == reflect.Float64 && !math.IsNaN(value.Float()):
			raw := math.Float64bits(value.Float())
			key = binary.BigEndian.AppendUint64(append(key, doubleCode), flip(raw, raw >= signBit))
		default:
			return nil, newError(ErrInvalidArgument, "a tuple key can't have the %T %[1]v", part)
		}
	}
	return key, nil
}

func appendText(key []byte, text string) []byte {
	return append(append(key, strings.ReplaceAll(text, "\x00", escapedNull)...), 0)
}

func appendInt(key []byte, n int64) []byte {
	sign, magnitude, raw := 1, uint64(n), uint64(n)
	if n < 0 {
		sign, magnitude, raw = -1, -magnitude, raw-1
	}
	size := (bits.Len64(magnitude) + 7) / 8
	key = append(key, byte(zeroCode+sign*size))
	return append(key, binary.BigEndian.AppendUint64(nil, raw)[8-size:]...)
}

// flip inverts all bits of a negative double, and the sign of a positive one.
func flip(raw uint64, isNegative bool) uint64 {
	if isNegative {
		return ^raw
	}
	return raw ^ signBit
}

type tupleReader struct {
	rest  string
	isBad bool
}

func (r *tupleReader) number(size int) (raw uint64) {
	r.isBad = r.isBad || size > 8 || size > len(r.rest)
	for ; size > 0 && !r.isBad; size-- {
		raw, r.rest = raw<<8|uint64(r.rest[0]), r.rest[1:]
	}
	return raw
}

func (r *tupleReader) part() any {
	nextByte := func() byte { return byte(r.number(1)) }
	switch code := int(nextByte()); code {
	case nullCode:
		return nil
	case bytesCode:
		return untilTerminator(r, nextByte)
	case stringCode:
		return string(untilTerminator(r, nextByte))
	case nestedCode:
		return untilTerminator(r, r.part)
	case falseCode, trueCode:
		return code == trueCode
	case doubleCode:
		raw := r.number(8)
		return math.Float64frombits(flip(raw, raw < signBit))
	default:
		var n int64
		if size := zeroCode - code; size > 0 {
			n = int64(r.number(size) + 1 - 1<<(8*size))
		} else {
			n = int64(r.number(-size))
		}
		r.isBad = r.isBad || (n < 0) != (code < zeroCode)
		return n
	}
}

func untilTerminator[T any](r *tupleReader, next func() T) []T {
	items := []T{}
	for !r.isBad {
		if strings.HasPrefix(r.rest, escapedNull) {
			items, r.rest = append(items, *new(T)), r.rest[2:]
		} else if strings.HasPrefix(r.rest, "\x00") {
			r.rest = r.rest[1:]
			break
		} else {
			items = append(items, next())
		}
	}
	return items
}
