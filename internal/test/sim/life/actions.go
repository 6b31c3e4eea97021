package life

import "math/rand/v2"

// action is one kind of step.
type action struct {
	name   string
	weight int
	do     func(*world)
}

// userActions are what applications do. Each draws its own forms and options.
func userActions() []action {
	return []action{
		{"append an event", 60, (*world).appendEvent},
		{"append lines", 60, (*world).appendLines},
		{"append with a condition", 15, (*world).appendIf},
		{"ship JSON", 15, (*world).shipJSON},
		{"ship OTLP logs", 12, (*world).shipLogs},
		{"ship CloudEvents", 15, (*world).shipCloudEvents},
		{"read a stream", 60, (*world).readStream},
		{"read an event", 20, (*world).readEvent},
		{"read many", 12, (*world).readMany},
		{"delete an event", 15, (*world).deleteEvent},
		{"delete a stream", 10, (*world).deleteStream},
		{"list streams", 10, (*world).listStreams},
		{"search events", 25, (*world).searchEvents},
		{"count events", 25, (*world).countEvents},
		{"fill a picker of labels", 6, (*world).fillPicker},
		{"tail", 15, (*world).tail},
		{"consume as a group's worker", 10, (*world).consume},
		{"manage the consumer group", 3, (*world).manageGroup},
		{"put a value", 30, (*world).putValue},
		{"get a value", 25, (*world).getValue},
		{"delete a value", 10, (*world).deleteValue},
		{"list keys", 5, (*world).listKeys},
		{"write CQL rows", 40, (*world).writeRows},
		{"write a CQL row with a condition", 10, (*world).writeRowIf},
		{"delete CQL rows", 12, (*world).deleteRows},
		{"increment a counter", 15, (*world).increment},
		{"append an event by CQL", 8, (*world).appendByCQL},
		{"read a CQL partition", 35, (*world).readPartition},
		{"scan a CQL table", 12, (*world).scanTable},
		{"send an invalid request", 25, (*world).sendInvalid},
		{"probe", 8, (*world).probe},
	}
}

// sideActions are what Loki's shippers and Grafana do. They follow other steps, and take no place in the
// script, where a new action would give every seed another life.
func sideActions() []action {
	return []action{
		{"push lines", 30, (*world).push},
		{"push the last batch again", 6, (*world).pushAgain},
		{"trim a label set", 2, (*world).trimLabelSet},
		{"search lines", 16, (*world).searchLines},
		{"measure lines", 16, (*world).measureLines},
		{"list labels", 12, (*world).listLabels},
		{"measure the volume", 4, (*world).measureVolume},
		{"tail a query", 3, (*world).tailLines},
		{"tail a tenant's prefix", 2, (*world).tailTenant},
		{"browse as a tenant", 2, (*world).browseAsTenant},
		{"push a damaged body", 1, (*world).pushDamagedBody},
		{"watch a live tail", 4, (*world).watchLines},
		{"probe as Loki's clients do", 2, (*world).probeAsLoki},
	}
}

// journalActions write and search journals. They too are taken beside other steps.
func journalActions() []action {
	return []action{
		{"load a journal", 6, func(w *world) { w.loadJournal(40) }},
		{"amend a journal", 8, (*world).amendJournal},
		{"search journals", 16, (*world).searchJournals},
		{"count the events of journals", 16, (*world).countJournals},
		{"tend synopses", 2, (*world).tendSynopses},
		{"erase a journal", 1, (*world).eraseJournal},
		{"erase what a query finds", 2, (*world).eraseMatches},
	}
}

// sideStep takes a side action after one step in six, and works on journals after one in twelve.
func (w *world) sideStep() {
	w.stepAside(6, sideActions())
	w.aside(func() { w.stepAside(12, journalActions()) })
	w.aside(func() { w.stepAside(300, sizeLimitActions()) })
	w.aside(func() { w.stepAside(200, []action{{"step one clock", 1, (*world).stepOneClock}}) })
	w.aside(func() { w.stepAside(60, []action{{"reset a counter", 1, (*world).resetCounter}}) })
	w.aside(func() { w.stepAside(60, []action{{"append without --write", 1, (*world).appendWithoutWrite}}) })
	w.aside(func() { w.stepAside(25, denseActions()) })
	w.aside(func() { w.stepAside(50, []action{{"lose a response", 1, (*world).loseAnyResponse}}) })
	w.aside(func() { w.stepAside(60, []action{{"delete between two pages", 1, (*world).deleteBetweenPages}}) })
	w.aside(func() { w.stepAside(20, valueActions()) })
	w.aside(func() { w.stepAside(80, []action{{"use grants by bucket", 1, (*world).useBucket}}) })
}

func (w *world) stepAside(odds int, actions []action) {
	if w.chance(odds) && !w.failed() {
		a := drawAction(w.draw, actions)
		w.note("beside step %d: %s", w.report.Steps, a.name)
		a.do(w)
	}
}

// operatorActions are what the operator does of their own accord.
func operatorActions() []action {
	return []action{
		{"look at the cluster", 20, (*world).inspect},
		{"hurry background work", 3, (*world).hurry},
		{"limit a user", 3, (*world).limitUser},
		{"manage access", 2, (*world).manageAccess},
		{"change retention", 9, (*world).changeRetention},
		{"change a retention rule", 4, (*world).changeRetentionRule},
		{"keep streams by a rule", 5, (*world).keepStreams},
		{"change table settings", 2, (*world).changeSettings},
		{"change a table's definition", 2, (*world).alterTable},
		{"truncate or drop", 6, (*world).truncate},
		{"undrop", 4, (*world).undrop},
		{"merge a truncated table", 8, (*world).merge},
		{"forget an offline table", 1, (*world).forget},
		{"erase a stream", 3, (*world).erase},
		{"erase a prefix", 2, (*world).erasePrefix},
		{"back up", 3, (*world).backUp},
		{"restore", 2, (*world).restore},
		{"add or decommission a node", 1, (*world).resize},
		{"alter keyspaces", 2, (*world).alterKeyspaces},
		{"load a large stream", 2, func(w *world) { w.loadLargeStream(w.extra.IntN(2) == 0) }},
		{"restart a node", 4, (*world).restart},
	}
}

// faults are what the hardware does.
func faults() []action {
	return []action{
		{"crash", 3, (*world).crash},
		{"cut the power", 1, (*world).cutPower},
		{"cut a node off", 2, (*world).partition},
		{"fill a disk", 5, (*world).fillDisk},
		{"hang a disk", 2, (*world).hangDisk},
		{"flip a bit", 3, (*world).flipBit},
		{"flip a bit on each replica", 3, (*world).flipBitOnEachReplica},
		{"flip a bit at the end of a log", 4, (*world).flipBitAtEndOfLog},
		{"lose a disk", 1, (*world).loseDisk},
	}
}

// drawEmphasis returns the actions of people and of the hardware, with weights for one era. Each era
// neglects some and dwells on others, so that rare pairs meet more often than with fixed weights. Half
// of the faults are left out, because two faults at once excuse most requests.
func (w *world) drawEmphasis() (people, hardware []action) {
	chores := operatorActions()
	for i := range chores {
		chores[i].weight *= oneOf(w.script, 0, 1, 1, 3)
	}
	for _, fault := range faults() {
		factor := oneOf(w.script, 0, 0, 1, 3)
		if w.OnlyFault == fault.name || w.OnlyFault == "" && factor > 0 {
			fault.weight *= max(factor, 1)
			hardware = append(hardware, fault)
		}
	}
	return append(userActions(), chores...), hardware
}

// drawCalmEmphasis is drawEmphasis for an era with one kind of fault, or as often with none.
func (w *world) drawCalmEmphasis() (people, hardware []action) {
	people, hardware = w.drawEmphasis()
	if len(hardware) == 0 || w.script.IntN(2) == 0 {
		return people, nil
	}
	return people, []action{oneOf(w.script, hardware...)}
}

func drawAction(draw *rand.Rand, all []action) action {
	total := 0
	for _, a := range all {
		total += a.weight
	}
	drawn := draw.IntN(total)
	for drawn >= all[0].weight {
		drawn -= all[0].weight
		all = all[1:]
	}
	return all[0]
}

// strikeIfExposed adds a fault if the operator has just left some work half done. By chance alone, few
// faults would meet such work.
func (w *world) strikeIfExposed(hardware []action) {
	if w.exposed && len(hardware) > 0 {
		w.reseed(forStrike)
		fault := drawAction(w.draw, hardware)
		w.note("after step %d: %s", w.report.Steps, fault.name)
		fault.do(w)
	}
	w.exposed = false
}
