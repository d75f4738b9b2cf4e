/** The answer of a boot service, and the file with a link's lease. */
import { ValiError } from 'valibot'
import { parseBootReply } from '../../src/features/boot/boot-reply.ts'
import { parseSavedLease } from '../../src/node/links/dynamic-addresses.ts'
import { assert, StackError } from '../../src/stack/base/errors.ts'
import type { FuzzTarget } from './target.ts'

const json = (value: unknown): Buffer => Buffer.from(JSON.stringify(value))

const answer = { version: 1, name: 'm1', labels: { role: 'web' }, centre: ['10.0.0.1'], trusted: [] }
const lease = {
  ...{ type: 5, xid: 1, address: 167_772_210, prefixLength: 24, server: 167_772_161 },
  ...{ leaseSeconds: 3_600, renewalSeconds: 0, rebindingSeconds: 0, dns: [1], search: ['lan'] },
  routes: [{ destination: 0, length: 0, gateway: 167_772_161 }],
}

export const targets: readonly FuzzTarget[] = [
  {
    name: 'boot-answer',
    seeds: [json({ ...answer, authority: '10.0.0.1', root: 'ab', code: 'cd' })],
    run(input) {
      try {
        assert(/^[a-z0-9.-]+$/.test(parseBootReply(Buffer.from(input).toString()).name), 'a name is harmless')
        return 'accepted'
      } catch (error) {
        if (error instanceof StackError && error.code === 'ERR_PROTOCOL') return 'refused'
        throw error
      }
    },
  },
  {
    name: 'lease-file',
    seeds: [json({ version: 1, grantedMs: 1_000, lease })],
    run(input) {
      try {
        const kept = parseSavedLease(Buffer.from(input).toString(), 2_000)
        assert(kept === null || kept.leftMs <= kept.lease.leaseSeconds * 1_000, 'a lease does not grow')
        return 'accepted'
      } catch (error) {
        if (error instanceof SyntaxError || error instanceof ValiError) return 'refused'
        throw error
      }
    },
  },
]
