/** Declaration of `putnext doctor`; see {@link CommandSpec}. */
import type { CommandSpec } from '../command.ts'

const doctor: CommandSpec = {
  name: 'doctor',
  summary: 'check what this machine supports, and how to fix what is missing',
  description:
    'Looks at the native shim, the TUN device, privileges, user namespaces and tools, and opens a device in a namespace that goes away with the command. ' +
    'For each running node it says which ports are open to whom, and warns of certificates near their end. ' +
    'Exit code 77 if a privilege is missing, 1 if something else is, 0 if nodes can run here.',
  examples: [
    { command: 'doctor', text: 'before the first lab' },
    { command: 'doctor --json', text: 'for a script' },
  ],
  load: async () => (await import('./doctor.ts')).doctor,
}

/** `doctor` runs it in a separate namespace. */
const probe: CommandSpec = {
  name: 'doctor-probe',
  isInternal: true,
  summary: 'open a TUN device here and report its capabilities',
  examples: [{ command: 'doctor-probe --json', text: 'in a namespace of its own' }],
  load: async () => (await import('./doctor.ts')).doctorProbe,
}

export const DOCTOR_COMMANDS: readonly CommandSpec[] = [doctor, probe]
