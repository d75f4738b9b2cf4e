/** The commands of docs/operation/centre.md#network-boot-pxe. Its machine boots only before a release. */
import { missing } from '../../../src/stack/host/testing/requirements.ts'
import { KERNEL_ROOT, MACHINE_MS, noMachine } from '../../support/machine.ts'
import { fleetPart } from './fleet-page.ts'
import { testPage } from './shell.ts'

process.env['kernel'] = KERNEL_ROOT

testPage({
  ...fleetPart('boot'),
  lacks: section => (section === 'Boot a machine' ? noMachine() : missing('shim', 'namespaces', 'ip')),
  lab: 'netboot',
  data: [],
  ...(noMachine() === '' ? { commandMs: MACHINE_MS } : {}),
})
