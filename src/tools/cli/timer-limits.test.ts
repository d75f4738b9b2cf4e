import { expect, it, onTestFinished, vi } from 'vitest'
import { runLine } from '../../../test/support/cli/run-line.ts'
import { COMMANDS, GROUPS } from '../../entry/commands.ts'
import { repeat } from '../../lab/play/workloads.ts'

it.each([
  'ping n1 10.0.0.1 --interval 25d',
  'nc n1 10.0.0.1 7 --wait 25d',
  'curl n1 http://10.0.0.1/ --max-time 25d',
  'curl n1 http://10.0.0.1/ --connect-timeout 25d',
  'capture n1 -w n1.pcapng --seconds 2200000',
])('%s is refused, since the timer would fire at once', async line => {
  const { code, stderr } = await runLine({ commands: COMMANDS, groups: GROUPS }, line)
  expect([code, stderr]).toEqual([2, expect.stringContaining('is out of range')])
})

it("a lab's pings keep a period that is longer than a timer", () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const [dayMs, start, days] = [86_400_000, Date.now(), [] as number[]]
  repeat(() => days.push((Date.now() - start) / dayMs), 60 * dayMs)
  vi.advanceTimersByTime(130 * dayMs)
  expect(days).toEqual([60, 120])
})
