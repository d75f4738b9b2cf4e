/** The launcher of a lab on several machines. With a lab's name as its argument, it cleans up after a killed one. */
import { cleanUpAfterLauncher, runLauncher } from '../lab/machines/launcher-process.ts'
import { FEATURES } from './features.ts'

const [lab] = process.argv.slice(2)
await (lab === undefined ? runLauncher(FEATURES) : cleanUpAfterLauncher(FEATURES, lab))
process.exit()
