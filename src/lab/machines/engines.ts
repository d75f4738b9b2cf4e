/** The engines of `lab up --on`, by name. */
import { StackError } from '../../stack/base/errors.ts'
import type { Engine } from './engine.ts'
import { kubernetes } from './kubernetes.ts'
import { slurm } from './slurm.ts'
import { ssh } from './ssh.ts'

const ENGINES: Readonly<Record<string, Engine>> = { ssh, slurm, kubernetes }

/**
 * @param on - the value of `--on`, such as `slurm` or `ssh:a,b,c`
 * @throws StackError `ERR_BAD_ARGUMENT`
 */
export function parseEngine(on: string): { readonly engine: Engine; readonly hosts: readonly string[] } {
  const [name = '', ...rest] = on.split(':')
  const engine = Object.hasOwn(ENGINES, name) ? ENGINES[name] : undefined
  const hosts = rest.length === 0 ? [] : rest.join(':').split(',')
  const hasHosts = hosts.length > 0
  if (engine !== undefined && hasHosts === (engine.takesHosts === true) && !hosts.includes(''))
    return { engine, hosts }
  const forms = Object.entries(ENGINES).map(([key, one]) => (one.takesHosts ? `${key}:HOST,HOST,...` : key))
  throw new StackError('ERR_BAD_ARGUMENT', `--on cannot be "${on}"`, {
    hint: `write one of: ${forms.join(' | ')}`,
  })
}
