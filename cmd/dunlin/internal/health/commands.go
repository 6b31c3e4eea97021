// Package health has the commands that show and restore a cluster's health: status, doctor, clock, hints and
// repair. The nodes decide what is wrong, so these commands never disagree. The doctor's checks are in
// internal/diagnose/doctor.
package health

import "github.com/spf13/cobra"

// Commands returns the package's top-level commands.
func Commands() []*cobra.Command {
	return []*cobra.Command{newStatusCommand(), newDoctorCommand(), newClockCommand(), newHintsCommand(), newRepairCommand()}
}
