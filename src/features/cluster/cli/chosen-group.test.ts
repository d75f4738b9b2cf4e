// @module-tag long
import { describe, expect, it } from 'vitest'
import { machineGroupWording } from '../../../distributed/state-machine/wording.ts'
import { asMayHaveRun } from '../../../distributed/store/client/unanswered.ts'
import { StoreRefusal } from '../../../distributed/store/protocol/refusal.ts'
import { selectGroup } from './chosen-group.ts'

const store = { directory: 'data', port: 7379 }
const tickets = { module: './tickets.ts', port: 7386 }
const seats = { module: './seats.ts', port: 7387 }
const NONE = { machine: undefined, port: undefined }

describe('the group of a cluster command', () => {
  it.each([
    ['the only machine', { stateMachines: { seats } }, {}, 'seats', 7387],
    ['not one that the node only calls', { stateMachines: { seats, far: { port: 1 } } }, {}, 'seats', 7387],
    ['the store before a machine', { store, stateMachines: { seats } }, {}, null, 7379],
    ['the named machine', { store, stateMachines: { tickets, seats } }, { machine: 'seats' }, 'seats', 7387],
    ['the machine of a port', { store, stateMachines: { tickets, seats } }, { port: 7387 }, 'seats', 7387],
    ['the store on another port', { stateMachines: { seats } }, { port: 9 }, null, 9],
    ['the store of a node without services', {}, {}, null, 7379],
  ])('is %s', (_, services, flags, machine, port) => {
    expect(selectGroup('n1', services, { ...NONE, ...flags })).toEqual({ machine, port })
  })

  it('is not guessed among several machines, nor replaced by another', () => {
    const services = { stateMachines: { tickets, seats } }
    expect(() => selectGroup('n1', services, NONE)).toThrow('n1 runs several state machines: tickets, seats')
    expect(() => selectGroup('n1', { store }, { ...NONE, machine: 'seats' })).toThrow(
      'n1 does not run the state machine seats',
    )
  })

  it('is named in messages, and in the commands that they advise', () => {
    const wording = machineGroupWording('seats')
    const refusal = new StoreRefusal('member-missing', undefined, wording)
    const worded = { message: 'that node is not a member of the group of seats' }
    expect(refusal).toMatchObject({
      ...worded,
      hint: '"putnext cluster members --machine seats" lists the members',
    })
    expect(asMayHaveRun(refusal)).toMatchObject({ ...worded, mayHaveRun: true })
    expect(wording.command('add', 'n1', 'n2')).toBe('"putnext cluster add --machine seats n1 n2"')
  })
})
