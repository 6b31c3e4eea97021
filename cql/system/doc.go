// Package system has the tables by which drivers and tools learn of a cluster, and DESCRIBE.
//
// Nothing of them is stored. Their rows are made when they are asked for, from a view of the
// catalog and from what this node knows of itself. They are tables like others to those who
// analyse a SELECT, and these also sort, filter and page the rows.
package system
