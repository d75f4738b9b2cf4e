/** The files in the directory of `putnext node boot`. */

/** It is written last, so a directory that has it is complete. */
export const NODE_FILE = 'node.yaml'
export const LEASE_FILE = 'lease.json'
export const TRUST_FILES = { root: 'root.crt', certificate: 'node.crt', key: 'node.key' } as const
