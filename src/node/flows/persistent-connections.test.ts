import { expect, it } from 'vitest'
import type { BulkConnection } from '../services/iperf/bulk.ts'
import { PersistentConnections, type PersistentConnectionUser } from './persistent-connections.ts'

it('node/flows: a reset fails only the transfer on that connection, which is opened again', () => {
  const made: BulkConnection[] = []
  const log: string[] = []
  let ring!: () => void
  const clock = {
    nowUs: () => 0,
    alarm(callback: () => void) {
      ring = callback
      return { set() {}, cancel() {} }
    },
  }
  const kept = new PersistentConnections(
    1,
    () => made[made.push({ abort() {} } as BulkConnection) - 1]!,
    clock,
  )
  const user = (name: string): PersistentConnectionUser => ({
    begin: connection => log.push(`${name} on ${made.indexOf(connection)}`),
    writable() {},
    finish(failure) {
      log.push(`${name}: ${failure}`)
      kept.release(made.at(-1)!, failure === null)
    },
  })
  made[0]!.onConnect!()
  kept.acquire(user('first'))
  kept.acquire(user('second'))
  made[0]!.onClosed!(new Error('reset'))
  ring()
  made[1]!.onConnect!()
  expect(log).toEqual(['first on 0', 'first: reset', 'second on 1'])
})
