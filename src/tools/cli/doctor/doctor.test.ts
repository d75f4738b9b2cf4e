import { expect, it, onTestFinished, vi } from 'vitest'
import { toolChecks } from './doctor.ts'

it('says that an optional tool is not installed, and what it is for', () => {
  vi.stubEnv('PATH', '/nowhere')
  onTestFinished(() => void vi.unstubAllEnvs())
  expect(toolChecks().slice(0, 2)).toMatchObject([
    { name: 'ip', state: 'optional', detail: 'not installed; needed only to inspect namespaces by hand' },
    { name: 'tshark', state: 'optional', detail: 'not installed; useful for reading capture files' },
  ])
})
