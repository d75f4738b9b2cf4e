import { describe, expect, it } from 'vitest'
import { makeSharedMemory } from '../../stack/host/shared-memory.ts'
import { missing, shim, titleWithSkipReason } from '../../stack/host/testing/requirements.ts'
import { NodeMemory, SharedSlabs } from './shared-slabs.ts'

describe.skipIf(missing('shim') !== '')(
  titleWithSkipReason('the memory of nodes that share', missing('shim')),
  () => {
    it('maps files, and frees the parts of one node alone', () => {
      const slabs = new SharedSlabs(shim!)
      const [one, other] = [new NodeMemory(shim!, slabs), new NodeMemory(shim!, slabs)]
      const file = makeSharedMemory(shim!, 5_000)
      const parts = [one.allocate(100_000), other.allocate(100_000), one.allocate(5_000, file.fd)]
      shim!.fdClose(file.fd)
      for (const [i, part] of parts.entries()) part.fill(i + 1)
      expect(new Set(parts.map(({ buffer }) => buffer)).size).toBe(1)
      one.free()
      expect([...parts, file.bytes].map(part => [...new Set(part)])).toEqual([[0], [2], [0], [3]])
    })
  },
)
