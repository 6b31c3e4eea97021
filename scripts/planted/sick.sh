# shellcheck shell=bash
# Replicas whose disks are full or hang, or that shed writes.

plant 'sick: a refused repair fails the read' \
  --test ./coordinator TestQuorumReadsLeaveOutASickReplica \
  --edit coordinator/frame.go 's/case retry.impatient || len(retry.sick) > 0:/case len(retry.sick) > 0:\n\t\t\tok = false\n\t\tcase retry.impatient:/'

plant 'sick: a repair that hangs is awaited' \
  --test ./coordinator TestQuorumReadsLeaveOutASickReplica \
  --edit coordinator/repair_wait.go 's/if hanging || p.canSpare(silent) {/if hanging {/'

plant 'sick: the repair is skipped' \
  --test ./coordinator TestReadsBesideASickReplicaAreMonotonic \
  --edit coordinator/repair_wait.go 's/case p.equals.Enough():/case p.equals.Enough() || len(p.refusals) > 0:/'

plant 'sick: a tail keeps the replica that has closed its slice' \
  --test ./coordinator TestTailLeavesOutASickReplica \
  --edit coordinator/share.go 's/if len(sick) == len(x.sick) {/if true {/'

plant 'sick: a batch waits for a batchlog replica that hangs' \
  --test ./coordinator TestLoggedBatchDoesWithoutASickNode \
  --edit coordinator/logged.go '/^\t\t\tawaited = 0$/d'

plant 'sick: a stalled node serves reads' \
  --test ./coordinator TestAStalledNodeRefusesAtOnce \
  --edit coordinator/frame.go 's/if err := c.stalledReads(); err != nil {/if err := c.stalledReads(); false {/'

plant 'sick: two replicas that refuse together each rely on the other' \
  --test ./coordinator TestSloppyQuorumSurvivesOverlappingRefusals \
  --edit coordinator/handoff.go 's/ | g.givenUp//'

plant 'a hung node tries batch after batch of a large request' \
  --test ./internal/test/sim/life TestHungNodeRefusesALargeRequestAtOnce \
  --edit httpapi/ingest/answering.go 's/^\t\tpatience = 1$//'

plant 'a request waits while a hung node stores a newer catalog' \
  --test ./internal/test/sim/life TestHungNodeRefusesARequestForANewTableAtOnce \
  --edit catalog/learn.go 's/if c.env.StalledAdoption != nil {/if false {/'
