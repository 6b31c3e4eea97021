// Package node wires Dunlin's packages into one running server, and orders their startup and
// shutdown. It is the only package that knows how they fit together: each declares its
// dependencies as small interfaces or functions, which node injects.
//
// Open acquires what can fail at once (the data directory, the listeners) and
// starts no goroutine; Run starts the parts in the order of the diagram, waits,
// and stops them in reverse:
//
//	         start                                    stop
//	 1  storage      stores, identity                  9   (Close)
//	 2  admin        health is visible from here on    8
//	 3  transport    other nodes may call, once the    7
//	                 clock's old ceiling has passed; peers are
//	                 dialled once this node is known
//	                 not to be a copy (admission)
//	 4  catalog      bootstrap, join or catch up; in   -
//	                 an older cluster, wait here
//	 5  membership   gossip, with the catalog's key    6
//	 6  clock        compared with peers', then its    5
//	                 ceiling is reserved on disk
//	 7  jobs         background steps, hints,          4
//	                 anti-entropy
//	 8  coordinator  stragglers drain here             3
//	 9  http, cql    clients are served                2
//	10  ready        /readyz answers 200               1   (then shutdown.delay)
//
// A stop that outlasts stop_timeout by 30 s ends the process (stopping.go).
//
// Node builds the parts and runs their jobs. Callers use the parts directly. Three types join several:
//
//	Readiness  whether the node should be sent requests, and which it may coordinate
//	Healing    hints, anti-entropy and the scrub, of which the first two may be switched off
//	server     the calls and connections of other nodes
//
// A group owns every goroutine started here and waits for it. The network, the
// file system, the physical clock and randomness are passed in, so that the
// simulator runs exactly this code in virtual time.
package node
