import { expect, it } from 'vitest'
import { XdrBytes } from '../rpc/xdr/bytes.ts'
import { Cluster } from './cluster.ts'
import { pieceAssignmentXdr } from './member-types.ts'
import { clusterKeys } from './names.ts'

it('an old value of a piece stays stale however often it is put back', () => {
  const xdr = new XdrBytes()
  const cluster = new Cluster(clusterKeys('c'), xdr)
  const isStaleAfter = (revision: bigint, owner: bigint, number: bigint): boolean | undefined => {
    const value = xdr.encode(pieceAssignmentXdr, { owner, number, next: 0n, isOver: false })
    const key = clusterKeys('c').work('w/p')
    const now = { key, value, createRevision: 5n, modRevision: revision, changes: 1n, lease: 0n }
    cluster.apply({ revision, changes: [{ now, before: null }], more: false })
    return cluster.pieces.get('w/p')!.isStale
  }
  expect([isStaleAfter(6n, 1n, 5n), isStaleAfter(7n, 2n, 6n)]).toEqual([false, false])
  expect([isStaleAfter(8n, 1n, 5n), isStaleAfter(9n, 1n, 5n)]).toEqual([true, true])
  expect(isStaleAfter(10n, 2n, 9n)).toBe(false)
})
