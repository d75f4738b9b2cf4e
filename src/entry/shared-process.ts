/**
 * A process that a lab's nodes share. Its arguments are the lab, the state directory, its name, the folder of
 * namespaces, and the word `modules` if the lab has `shareModules`.
 */
import { SharedProcess } from '../lab/netns/shared/main.ts'
import { LabDirectory } from '../lab/state/lab-directory.ts'
import { claimProcess } from '../stack/host/process/own-process.ts'
import { FEATURES } from './features.ts'

const [lab = '', state, name = '', namespaces = '', offset, shares] = process.argv.slice(2)

claimProcess()
new SharedProcess(
  FEATURES,
  new LabDirectory(lab, state),
  name,
  namespaces,
  Number(offset),
  shares === 'modules',
).start()
