import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import { describe, expect, it, onTestFinished } from 'vitest'
import { runStoppable, STOPPED, withTimeLimit } from './watchdog.ts'

const spin = (): never => {
  for (;;);
}

describe('the watchdog', () => {
  it('stops a call that catches everything, each time', () => {
    const stubborn = (): never => {
      for (;;)
        try {
          spin()
        } catch {
          // It goes on.
        }
    }
    expect([spin, stubborn].map(call => runStoppable(() => withTimeLimit(30, call)))).toEqual([
      STOPPED,
      STOPPED,
    ])
    expect(runStoppable(() => withTimeLimit(60_000, () => 7))).toBe(7)
  })

  it('passes on what the work throws', () => {
    expect(() => runStoppable(() => withTimeLimit(60_000, () => JSON.parse('{')))).toThrow(SyntaxError)
  })

  it('does not count a pause of the process', async () => {
    // The call pauses its process for twice its limit, and is then still running when the watchdog looks.
    const program = `
      import { writeSync } from 'node:fs'
      import { runStoppable, withTimeLimit } from '${new URL('./watchdog.ts', import.meta.url)}'
      const sleep = ms => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)
      runStoppable(() => withTimeLimit(1, () => sleep(Infinity)))
      const result = runStoppable(() => withTimeLimit(1_000, () => {
        sleep(100)
        writeSync(1, 'pauses')
        process.kill(process.pid, 'SIGSTOP')
        return sleep(100)
      }))
      process.exitCode = result === 'timed-out' ? 0 : 9`
    const child = spawn(process.execPath, ['--input-type=module', '-e', program])
    onTestFinished(() => void child.kill('SIGKILL'))
    const exit = once(child, 'exit')
    await once(child.stdout, 'data')
    await delay(2_000)
    const resuming = setInterval(() => child.kill('SIGCONT'), 20)
    onTestFinished(() => clearInterval(resuming))
    expect(await exit).toEqual([0, null])
  })
})
