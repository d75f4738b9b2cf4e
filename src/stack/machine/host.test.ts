import { expect, it } from 'vitest'
import { HostMachine } from './host.ts'

it('rings an alarm that is due in the next turn, unless it is cancelled', async () => {
  const machine = new HostMachine(null)
  const rung: string[] = []
  machine.setAlarm(machine.clock.now(), () => rung.push('due'))
  machine.cancelAlarm(machine.setAlarm(machine.clock.now(), () => rung.push('cancelled')))
  await new Promise(resolve => setImmediate(resolve))
  expect(rung).toEqual(['due'])
})
