/** A console's options and protocol, for its clients. */
export { CONSOLE_PORT, type ConsolePlace, consoleOptions, shellAdvice } from './options.ts'
export {
  CONSOLE_NAME,
  type ConsoleClientMessage,
  ConsoleFrames,
  type ConsoleJoin,
  FRAME_DATA,
  FRAME_MESSAGE,
  FRAME_STDERR,
  framesOf,
  HEARTBEAT_MS,
  type ListedConsole,
  messageFrame,
  parseServerMessage,
} from './protocol.ts'
