// Package system implements DESCRIBE, and the virtual system tables from which drivers and tools
// learn the topology and the schema.
//
// Nothing of them is stored. Their rows are made when they are asked for, from a view of the
// catalog and from what this node knows of itself. Package plan treats them as it does other
// tables: it sorts, filters and pages their rows.
package system
