/** The effect of a load depends on the log alone. */
import { expect, it } from 'vitest'
import { Applier } from '../applier.ts'
import { defineStateMachine, type StateMachine } from '../definition.ts'
import { capabilitiesEntry, leadEntry } from '../entries.ts'
import { LoadStep } from '../machine-types.ts'
import { abortRequest, BackupLoading, loadEntry } from './loading.ts'

const base = { name: 'empty', initial: () => ({}), commands: { pass() {} } }
const first = defineStateMachine(base)
const second = defineStateMachine({ ...base, version: 2, upgrade: { from: first, migrate: () => ({}) } })
const { LOAD_BEGIN, LOAD_CHECK, LOAD_COMMIT } = LoadStep

/** A member at version 1 that loads empty backups. */
function member(machine: StateMachine) {
  const newApplier = (): Applier => new Applier(machine)
  const target = {
    applier: newApplier(),
    newApplier,
    replaceApplier: (applier: Applier) => void (target.applier = applier),
  }
  const loading = new BackupLoading(target)
  let index = 0
  const apply = (entry: Uint8Array) => target.applier.apply(++index, entry)
  apply(capabilitiesEntry({ format: 2, commands: ['pass'] }))
  apply(leadEntry(1, 'empty', 1, 7n))
  const send = (...steps: LoadStep[]) =>
    steps.map(step => {
      const number = [LOAD_BEGIN, LOAD_CHECK, LOAD_COMMIT].indexOf(step as typeof LOAD_BEGIN)
      const request = { ...abortRequest('empty', 5n), step, number, replaces: true }
      return loading.apply(++index, loadEntry(request))?.reason ?? null
    })
  return { target, loading, apply, send }
}

it('a late copy of a request does the same to a member that has restarted since the load', () => {
  const [stayed, restarted] = [member(first), member(first)]
  expect(stayed.send(LOAD_BEGIN, LOAD_CHECK, LOAD_COMMIT, LOAD_COMMIT)).toEqual([null, null, null, null])
  for (const { send } of [stayed, restarted]) send(LOAD_BEGIN)
  expect(stayed.loading.isInProgress).toBe(restarted.loading.isInProgress)
})

it('a load that an upgrade overtakes does not bring the former version back', () => {
  const { target, apply, send } = member(second)
  send(LOAD_BEGIN, LOAD_CHECK)
  apply(leadEntry(2, 'empty', 2, 7n))
  expect([send(LOAD_COMMIT), target.applier.version]).toEqual([['backup-interrupted'], 2])
})

it('a member that has stopped following the log does not go on from a load', () => {
  const { target, apply, send } = member(first)
  apply(leadEntry(2, 'empty', 2, 7n))
  send(LOAD_BEGIN, LOAD_CHECK, LOAD_COMMIT)
  expect(target.applier.fault?.kind).toBe('version')
})
