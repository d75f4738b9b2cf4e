import { expect, it, onTestFinished, vi } from 'vitest'
import { shimCheck, toolChecks } from './doctor.ts'

it.runIf(process.platform === 'linux')('gives the remedy for a missing addon only once', () => {
  expect(shimCheck({ compiler: null }, '/nowhere/')).toMatchObject({
    state: 'missing',
    detail: 'no native addon found',
    remedy: expect.stringMatching(/^install a C compiler, then build it with/),
  })
})

it('says that an optional tool is not installed, and what it is for', () => {
  vi.stubEnv('PATH', '/nowhere')
  onTestFinished(() => void vi.unstubAllEnvs())
  expect(toolChecks().slice(0, 2)).toMatchObject([
    { name: 'ip', state: 'optional', detail: 'not installed; needed only to inspect namespaces by hand' },
    { name: 'tshark', state: 'optional', detail: 'not installed; useful for reading capture files' },
  ])
})
