package moves

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// ParseFactors reads one number, or one for each of several datacenters.
func ParseFactors(argument string, datacenters []string) (map[string]int, error) {
	if !strings.Contains(argument, "=") {
		n, err := parseFactor(argument)
		if err == nil && len(datacenters) != 1 {
			err = fmt.Errorf("the cluster has the datacenters %s: give a number for each, such as %s=%d,…",
				strings.Join(datacenters, ", "), strings.Join(datacenters[:min(1, len(datacenters))], ""), n)
		}
		if err != nil {
			return nil, err
		}
		return map[string]int{datacenters[0]: n}, nil
	}
	factors := map[string]int{}
	for part := range strings.SplitSeq(argument, ",") {
		datacenter, number, _ := strings.Cut(part, "=")
		n, err := parseFactor(number)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(datacenters, datacenter) {
			return nil, fmt.Errorf("there is no datacenter %q; there are %s", datacenter, strings.Join(datacenters, ", "))
		}
		if _, twice := factors[datacenter]; twice {
			return nil, fmt.Errorf("datacenter %s is given twice", datacenter)
		}
		factors[datacenter] = n
	}
	return factors, nil
}

func parseFactor(number string) (int, error) {
	n, err := strconv.Atoi(number)
	if err != nil || n < 1 || n > 100 {
		return 0, fmt.Errorf("%q is not a valid replication factor: give 1 to 100", number)
	}
	return n, nil
}
