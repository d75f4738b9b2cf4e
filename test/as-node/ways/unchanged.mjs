// A program that knows nothing of Putnext. It runs on the kernel, in `services.app` and under `putnext run`.
import { kernelDgram, settingCalls } from './kernel-calls.cjs'
import { runAll } from './run-all.mjs'
import { NODE_MODULES } from './run-probe.mjs'
import { SETTINGS_IN_NODE, SETTINGS_IN_PROCESS, settingsOnKernel } from './tcp-settings.mjs'

const TOOLS = {
  kernel: settingsOnKernel(settingCalls),
  'services.app': { ...SETTINGS_IN_PROCESS, dgramOfDns: kernelDgram },
  'putnext run': SETTINGS_IN_NODE,
}

// A node waits until its program has loaded.
setImmediate(runAll, { ...NODE_MODULES, ...TOOLS[process.env.PROBE_WAY] })
