/** The commands of docs/operation/centre.md#remote-consoles. */
import { fleetPart } from './fleet-page.ts'
import { testPage } from './shell.ts'

testPage({
  ...fleetPart('consoles'),
  lacks: () => '',
  lab: [],
  data: [],
})
