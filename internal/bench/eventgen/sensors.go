package eventgen

import (
	"math"
	"strconv"
	"time"
)

// Sensors is an endless sequence of readings. Count sensors report in turn; it must be positive.
type Sensors struct {
	Seed  uint64
	Count int
}

// Reading is what a sensor reports at one time.
type Reading struct {
	Sensor      int
	Temperature float64 // to 0.01 °C
	Humidity    float32 // to 0.1 %
	Millivolts  int32
	Status      string
}

// Reading returns reading n. A sensor's values drift slowly, with noise in the last digits.
func (s Sensors) Reading(n int64) Reading {
	sensor, step := int(n%int64(s.Count)), n/int64(s.Count)
	site := newRandom(s.Seed, forSensor, uint64(sensor))
	noise := newRandom(s.Seed, forEvent, uint64(n))
	drift := s.drift(sensor, step)
	temperature := 8 + 20*site.fraction() + 4*drift + 0.1*noise.fraction()
	humidity := 40 + 35*site.fraction() - 9*drift + 0.4*noise.fraction()
	r := Reading{
		Sensor:      sensor,
		Temperature: math.Round(temperature*100) / 100,
		Humidity:    float32(math.Round(humidity*10) / 10),
		Millivolts:  int32(2900 + site.below(300) - int(step/50%500) + noise.skewed(3)),
		Status:      "ok",
	}
	if noise.below(200) == 0 {
		r.Status = "weak signal"
	}
	return r
}

// drift is a curve in [0, 1) that goes straight from one random level to the next.
func (s Sensors) drift(sensor int, step int64) float64 {
	const stepsPerLevel = 64
	level := uint64(sensor)<<32 + uint64(step/stepsPerLevel)
	from, to := newRandom(s.Seed, forDrift, level), newRandom(s.Seed, forDrift, level+1)
	part := float64(step%stepsPerLevel) / stepsPerLevel
	return from.fraction()*(1-part) + to.fraction()*part
}

// AppendSensorName appends the name of a sensor, such as "sensor-00041".
func AppendSensorName(dst []byte, sensor int) []byte {
	return appendPadded(append(dst, "sensor-"...), sensor)
}

// AppendLine appends reading n as a line of NDJSON. The time is cut to milliseconds.
func (s Sensors) AppendLine(dst []byte, n int64, at time.Time) []byte {
	r := s.Reading(n)
	dst = AppendSensorName(append(dst, `{"sensor":"`...), r.Sensor)
	dst = appendTime(append(dst, `","time":"`...), at)
	dst = strconv.AppendFloat(append(dst, `","temperature":`...), r.Temperature, 'f', -1, 64)
	dst = strconv.AppendFloat(append(dst, `,"humidity":`...), float64(r.Humidity), 'f', -1, 32)
	dst = strconv.AppendInt(append(dst, `,"millivolts":`...), int64(r.Millivolts), 10)
	dst = append(append(dst, `,"status":"`...), r.Status...)
	return append(dst, "\"}\n"...)
}
