package table

import (
	"regexp"
	"strings"
)

// digitsMax is how many digits of a whole number every reader of JSON keeps exactly. A longer one is an id.
const digitsMax = 15

// Decimal says how a table, or a column, writes its numbers.
type Decimal string

// The ways to write numbers.
const (
	UnknownDecimal Decimal = ""
	Point          Decimal = "point" // 1,234.5
	Comma          Decimal = "comma" // 1.234,5
	NoNumbers      Decimal = "none"  // every cell is text
)

// spaces separate thousands beside either decimal mark.
const spaces = " \u00a0\u202f'’"

// numberPattern matches a number without a leading zero. A whole number has a signed exponent, since
// 12e3 may be a code. An IP address is no number, which limits the points in a whole one.
const numberPattern = `^[-+]?(?:` +
	`(?:0|[1-9]\d*)(?:[eE][-+]POWER)?` +
	`|(?:0|[1-9]\d*)?MARK\d+(?:[eE][-+]?POWER)?` +
	`|[1-9]\d{0,2}(?:(?:GROUP\d{3})GROUPS|(?:GROUP\d{3})+MARK\d+|(?:[` + spaces + `]\d{3})+(?:MARK\d+)?)` +
	`)$`

func compileNumber(mark, group, groups string) *regexp.Regexp {
	return regexp.MustCompile(strings.NewReplacer("MARK", mark, "GROUPS", groups, "GROUP", group, "POWER", `[0-2]?\d?\d`).Replace(numberPattern))
}

var (
	withPoint = compileNumber(`\.`, `,`, `+`)
	withComma = compileNumber(`,`, `\.`, `{1,2}`)
)

// plain returns a number as JSON writes it, with all its digits, or "" for any other text.
func (d Decimal) plain(cell string) string {
	pattern, mark := withPoint, '.'
	if d == Comma {
		pattern, mark = withComma, ','
	}
	cell = withUsualMinus(cell)
	whole, separator, fraction := splitAtSeparator(cell)
	// All but the last case spare most cells the expression, which would take half of a load's time.
	switch {
	case cell == "" || !strings.ContainsRune("0123456789-+.,", rune(cell[0])) || strings.ContainsAny(cell, ":/"):
		return ""
	case isDigits(cell) && cell[0] != '0' && len(cell) <= digitsMax:
		return cell
	case separator == mark && (whole == "0" || whole[0] != '0'):
		return whole + "." + fraction
	case separator != 0 && len(fraction) != 3: // it separates no thousands
		return ""
	case !pattern.MatchString(cell):
		return ""
	}
	digits, isNegative := strings.CutPrefix(strings.TrimPrefix(cell, "+"), "-")
	digits = strings.Map(func(r rune) rune {
		switch {
		case r == mark:
			return '.'
		case r == '.' || r == ',' || strings.ContainsRune(spaces, r):
			return -1
		}
		return r
	}, digits)
	switch {
	case isDigits(digits) && len(digits) > digitsMax:
		return ""
	case digits[0] == '.':
		digits = "0" + digits
	}
	if isNegative {
		return "-" + digits
	}
	return digits
}

// splitAtSeparator splits digits, a point or a comma, and digits. For any other cell, the separator is 0.
func splitAtSeparator(cell string) (whole string, separator rune, fraction string) {
	at := strings.IndexAny(cell, ".,")
	if at < 0 || !isDigits(cell[:at]) || !isDigits(cell[at+1:]) {
		return "", 0, ""
	}
	return cell[:at], rune(cell[at]), cell[at+1:]
}

// withUsualMinus rewrites the minus of typography, and the one that accounting programs put after a fraction.
func withUsualMinus(cell string) string {
	if digits, ok := strings.CutPrefix(cell, "−"); ok {
		return "-" + digits
	}
	if digits, ok := strings.CutSuffix(cell, "-"); ok && strings.ContainsAny(digits, ".,") {
		return "-" + digits
	}
	return cell
}

func isDigits(text string) bool { return text != "" && strings.Trim(text, "0123456789") == "" }

// mayBePhoneNumber is for a cell that is a number. It recognizes +4930123456 and 555 123 456.
func mayBePhoneNumber(cell string) bool {
	groups := strings.FieldsFunc(cell, func(r rune) bool { return strings.ContainsRune(spaces, r) })
	return (cell[0] == '+' || len(groups) > 2) && !strings.ContainsAny(cell, ".,-−")
}

const phoneDigitsMin = 7

// isQuantity is for a cell that is a number. It reports whether no column of phone numbers would have that cell.
func isQuantity(cell string) bool { return strings.ContainsAny(cell, ".,-−") }

// isShortNumber recognizes what is a quantity beside 555 123 456, but may be a short code beside +4930123456.
func isShortNumber(cell string) bool { return isDigits(cell) && len(cell) < phoneDigitsMin }

func isInternationalNumber(cell string) bool {
	digits, hasPlus := strings.CutPrefix(cell, "+")
	return hasPlus && isDigits(digits) && len(digits) >= phoneDigitsMin
}

var formatted = regexp.MustCompile(`^[-−(]?\p{Sc}?\pZ?\p{Nd}+(?:[.,'’\pZ]\p{Nd}{3})*(?:[.,．]\p{Nd}+)?(?:[eE][-+]\d+)?\pZ?[-)%\p{Sc}]?$`)

// isFormattedNumber recognizes what a spreadsheet shows for a number, such as (12.75), $5 or 1 234.
// Plain digits, as in an id or a date, are none.
func isFormattedNumber(cell string) bool {
	return strings.TrimLeft(strings.TrimPrefix(strings.TrimSpace(cell), "-"), "0123456789.,") != "" && formatted.MatchString(cell)
}
