/// <reference types="node" preserve="true" />
/**
 * `putnext/commit` commits one transaction across several stores. See
 * docs/distributed/leases.md#4-transactions-across-several-stores and
 * docs/reference/guarantees.md#which-commit-protocol-waits-for-what.
 */

export { commitAmong, commitTogether, type Share, transactTogether } from './together.ts'
