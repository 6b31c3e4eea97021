# shellcheck shell=bash
# Replicas whose disks are full or hang, or that shed writes.

plant 'sick: the repair is skipped' \
  --test ./coordinator TestReadsBesideASickReplicaAreMonotonic \
  --edit coordinator/repair_wait.go 's/case p.equals.Enough():/case p.equals.Enough() || len(p.refusals) > 0:/'

plant 'sick: a stalled node serves reads' \
  --test ./coordinator TestAStalledNodeRefusesAtOnce \
  --edit coordinator/frame.go 's/if err := c.stalledReads(); err != nil {/if err := c.stalledReads(); false {/'

plant 'sick: two replicas that refuse together each rely on the other' \
  --test ./coordinator TestSloppyQuorumSurvivesOverlappingRefusals \
  --edit coordinator/handoff.go 's/ | g.givenUp//'
