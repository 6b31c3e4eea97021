package timeparse

import (
	"strings"
	"sync"
	"time"
)

// abbreviations has the offsets, in minutes, that an abbreviation is in use for. One with several
// offsets, in different places or years, needs the user to name a zone.
// In a line of a log, a name that is missing here passes for a word of the message. So the table has all
// names of the time zone database, and those that Java, PostgreSQL and older systems write.
var abbreviations = map[string][]int{
	// Europe and Africa
	"WET": {0}, "WEST": {60}, "CET": {60}, "CEST": {120}, "MET": {60}, "MEST": {120}, "MEZ": {60}, "MESZ": {120},
	"EET": {120}, "EEST": {180}, "FET": {180}, "MSK": {180}, "MSD": {240}, "TRT": {180}, "AZOT": {-60}, "AZOST": {0},
	"WAT": {60}, "WAST": {120}, "CAT": {120}, "SAST": {120}, "EAT": {180}, "CVT": {-60}, "MUT": {240}, "SCT": {240},
	"SAMT": {180, 240}, "VOLT": {180, 240},

	// Asia
	"IDT": {180}, "IRST": {210}, "IRDT": {270}, "AZT": {240}, "AZST": {300}, "AFT": {270},
	"PKT": {300}, "PKST": {360}, "MVT": {300}, "TJT": {300}, "TMT": {300}, "UZT": {300}, "SLST": {330}, "NPT": {345},
	"BTT": {360}, "KGT": {360}, "MMT": {390}, "ICT": {420}, "WIB": {420}, "WITA": {480}, "WIT": {540},
	"BNT": {480}, "HKT": {480}, "MYT": {480}, "PHT": {480}, "SGT": {480}, "JST": {540}, "KST": {540}, "TLT": {540},
	"BDT": {60, 360}, "ALMT": {300, 360}, "AQTT": {240, 300}, "ORAT": {240, 300}, "QYZT": {300, 360}, "HOVT": {420}, "ULAT": {480},
	"YEKT": {300, 360}, "OMST": {360, 420}, "NOVT": {360, 420}, "KRAT": {420, 480}, "IRKT": {480, 540}, "YAKT": {540, 600}, "VLAT": {600, 660},
	"MAGT": {600, 660, 720}, "SAKT": {600, 660}, "SRET": {660}, "PETT": {660, 720}, "ANAT": {660, 720},

	// Australia and the Pacific
	"AWST": {480}, "AWDT": {540}, "ACWST": {525}, "ACST": {570}, "ACDT": {630}, "AEST": {600}, "AEDT": {660},
	"LHST": {630, 660}, "LHDT": {660}, "NZST": {720}, "NZDT": {780}, "CHAST": {765}, "CHADT": {825},
	"CHST": {600}, "PGT": {600}, "NCT": {660}, "SBT": {660}, "VUT": {660}, "FJT": {720}, "FJST": {780},
	"TAHT": {-600}, "CKT": {-600}, "NFT": {660, 690}, "WST": {-660, 480, 780}, "WSST": {780, 840},

	// The Americas
	"NST": {-210}, "NDT": {-150}, "EST": {-300}, "EDT": {-240}, "MST": {-420}, "MDT": {-360}, "PDT": {-420},
	"AKST": {-540}, "AKDT": {-480}, "HST": {-600}, "HDT": {-540}, "HAST": {-600}, "HADT": {-540},
	"PMST": {-180}, "PMDT": {-120}, "WGT": {-180, -120}, "WGST": {-120, -60},
	"BRT": {-180}, "BRST": {-120}, "FNT": {-120}, "ART": {-180}, "ARST": {-120}, "UYT": {-180}, "UYST": {-120},
	"CLST": {-180}, "PYST": {-180}, "GFT": {-180}, "SRT": {-180}, "FKST": {-180}, "BOT": {-240}, "GYT": {-240},
	"COT": {-300}, "GALT": {-360}, "CLT": {-240, -180}, "PYT": {-240, -180}, "VET": {-270, -240}, "PET": {-300},

	"ADT":  {-180, 240},       // Atlantic, Arabia
	"AMT":  {-240, 240},       // Amazon, Armenia
	"AMST": {-180, 300},       // likewise
	"AST":  {-240, 180},       // Atlantic, Arabia
	"BST":  {60, 360},         // Britain, Bangladesh
	"CDT":  {-300, -240},      // North America, Cuba
	"CST":  {-360, -300, 480}, // North America, Cuba, China
	"ECT":  {-300, -240, 60},  // Ecuador, the Caribbean, Central Europe
	"GST":  {-120, 240, 600},  // South Georgia, the Gulf, Guam
	"IST":  {60, 120, 330},    // Ireland, Israel, India
	"PST":  {-480, 480},       // North America, Philippines
	"SST":  {-660, 480},       // Samoa, Singapore
}

// locations caches the IANA zones by name, since loading one reads a file. Only
// zones that exist are kept, so the database limits its size.
var locations sync.Map

func loadLocation(name string) (*time.Location, bool) {
	if zone, ok := locations.Load(name); ok {
		return zone.(*time.Location), true
	}
	// "Local" and "localtime" would mean something else on each machine.
	if name == "" || name == "Local" || name[0] < 'A' || name[0] > 'Z' || strings.Contains(name, "//") || strings.Contains(name, ".") {
		return nil, false
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, false
	}
	locations.Store(strings.Clone(name), zone)
	return zone, true
}

// namedZone reads the zone that a user gives as an option.
func namedZone(name string) (*time.Location, bool) {
	// In a URL's query an unescaped + arrives as a space.
	s := scanner{rest: strings.Replace(name, " ", "+", 1)}
	var f fields
	if s.zone(&f) && s.rest == "" && f.hasOffset {
		return time.FixedZone("", f.offset), true
	}
	return loadLocation(name)
}

func minusOffset(wall time.Time, offset int) time.Time {
	return wall.Add(-time.Duration(offset) * time.Second)
}

func offsetAt(t time.Time, zone *time.Location) int {
	_, offset := t.In(zone).Zone()
	return offset
}

// offsetsAround returns a zone's offsets a day before and a day after a wall time.
// They differ only near a change of the clocks.
func offsetsAround(wall time.Time, zone *time.Location) (before, after int) {
	return offsetAt(wall.Add(-day), zone), offsetAt(wall.Add(day), zone)
}

// inZone returns the instant, in a zone, at which its clocks show wall. For a time that a
// change of the clocks repeats or skips it uses the earlier offset, where
// time.Date leaves the choice open.
func inZone(wall time.Time, zone *time.Location) time.Time {
	if zone == nil {
		return wall
	}
	before, after := offsetsAround(wall, zone)
	if offsetAt(minusOffset(wall, before), zone) != before && offsetAt(minusOffset(wall, after), zone) == after {
		return minusOffset(wall, after).In(zone)
	}
	return minusOffset(wall, before).In(zone)
}

// inNamedZone is inZone for a zone that the time itself names. hint, which may be
// nil, is the user's zone: it decides among the meanings of an abbreviation.
func inNamedZone(wall time.Time, name string, hint *time.Location) (time.Time, bool) {
	if strings.Contains(name, "/") {
		zone, ok := loadLocation(name)
		return inZone(wall, zone), ok
	}
	known := abbreviations[strings.ToUpper(name)]
	if hint != nil {
		before, after := offsetsAround(wall, hint)
		for _, offset := range [...]int{before, after} {
			t := minusOffset(wall, offset)
			if used, actual := t.In(hint).Zone(); actual == offset && strings.EqualFold(used, name) {
				return t, true
			}
		}
		for _, minutes := range known {
			if t := minusOffset(wall, minutes*60); offsetAt(t, hint) == minutes*60 {
				return t, true
			}
		}
	}
	if len(known) != 1 {
		return time.Time{}, false
	}
	return minusOffset(wall, known[0]*60), true
}
