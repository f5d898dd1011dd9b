package series

import (
	"math"
	"math/rand/v2"
	"testing"
)

func never() error { return nil }

// generate returns a line with a wave and standard normal noise.
func generate(random *rand.Rand, n, season int) []float64 {
	y, slope := make([]float64, n), random.NormFloat64()/3
	for i := range y {
		y[i] = 100 + slope*float64(i) + 8*math.Cos(2*math.Pi*float64(i)/float64(season)) + random.NormFloat64()
	}
	return y
}

func TestSeasonsAndAnomalies(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, season := range []int{1, 2, 7, 12, 24} {
		const runs, n = 50, 200
		detected, found, falseAlarms := 0, 0, 0
		for range runs {
			y, spike := generate(random, n, season), 10+random.IntN(n-10)
			y[4], y[5], y[spike] = math.NaN(), math.NaN(), y[spike]+math.Pow(10, 1+2*random.Float64())
			if got, _ := DetectSeason(y, never); got == season {
				detected++
			}
			expected, deviation, _ := Baseline(y, season, never)
			for i := range y {
				if flagged := math.Abs(y[i]-expected[i]) >= 4*deviation; flagged && i == spike {
					found++
				} else if flagged {
					falseAlarms++
				}
			}
		}
		if detected < runs-2 || found < runs || falseAlarms > runs*n/1000 {
			t.Errorf("season %d: detected in %d of %d runs, %d spikes found, %d false alarms", season, detected, runs, found, falseAlarms)
		}
	}
}

func TestForecastCoverage(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	for _, season := range []int{1, 7, 24} {
		const runs, n, horizon = 50, 150, 10
		covered, squares := 0.0, 0.0
		for range runs {
			y := generate(random, n+horizon, season)
			y[20], y[n-2] = math.NaN(), math.NaN()
			predictions, _ := Forecast(y[:n], season, horizon, never)
			for h, p := range predictions {
				e := y[n+h] - p.Value
				if squares += e * e / (runs * horizon); math.Abs(e) <= 1.96*p.Error {
					covered += 1.0 / (runs * horizon)
				}
			}
		}
		if covered < 0.91 || covered > 0.985 || squares > 1.5 {
			t.Errorf("season %d: the 95%% interval covers %.3f, and the mean squared error is %.2f", season, covered, squares)
		}
	}
}
