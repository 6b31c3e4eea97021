"""The worker of a consumer group. It follows the Go client's `Consume`, so that all workers can share a group.

worker    syncs with the group: commits cursors, renews the lease, and starts a reader for each granted part
part      the reader of one part: offers batches to the handler, and moves the cursor at watermarks
progress  what a part commits, and what the group has last granted it
attempt   describes one call of the handler
turns     limits how many handlers run at once
gather    reads a tail ahead of the handler
sizer     decides the size of the next batch, and when one event is to blame
verdicts  the errors by which a handler overrules the attempts
letters   the form of a dead letter
parking   stores a dead letter once, within the part's budget
plan      picks the letters of a replay
replay    gives their events to a handler
handlers  runs blocking handlers on other threads
"""
