/** The sessions of a node: starts them, finds them by name, and keeps its serial devices open. */
import { randomBytes } from 'node:crypto'
import { shortText } from '../../../node/control/signing/control-actions.ts'
import type { ServiceContext } from '../../../node/services/declaration.ts'
import { withoutSecrets } from '../../../node/services/option-effects.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { AuditDetail } from '../../../stack/transport/audit.ts'
import type { ConsoleClient } from './client.ts'
import type { ConsoleConfig } from './options.ts'
import { PipedCommand } from './piped-command.ts'
import type { ConsoleJoin, ListedConsole } from './protocol.ts'
import { Terminal, type TerminalEvents, type TerminalProgram } from './pty.ts'
import type { ConsoleRecorder } from './recorder.ts'
import { type ConsoleSession, SharedSession } from './session.ts'

/** Shells and commands at a time. */
const SESSIONS_MAX = 32
const DEFAULT_SIZE = { columns: 80, rows: 24 }
const DEFAULT_SPEED = 115_200

const newName = (): string => `shell:${randomBytes(4).toString('hex')}`
const isShell = (name: string): boolean => name === 'shell' || name.startsWith('shell:')

export class ConsoleSessions {
  /** All sessions, until their processes are gone. */
  readonly all = new Set<ConsoleSession>()
  private readonly shared = new Map<string, SharedSession>()
  private readonly config: ConsoleConfig
  private readonly terminals: ReadonlyMap<string, ConsoleConfig['terminals'][string]>
  private readonly context: ServiceContext
  private readonly recorder: ConsoleRecorder
  /** The last reported error of each device that is not open. */
  private readonly deviceErrors = new Map<string, string>()

  constructor(config: ConsoleConfig, context: ServiceContext, recorder: ConsoleRecorder) {
    this.config = config
    this.terminals = new Map(Object.entries(config.terminals))
    this.context = context
    this.recorder = recorder
  }

  list(): ListedConsole[] {
    const running = [...this.all].map(session => session.describe())
    const offered = [...this.terminals].map(
      ([name, { device }]) => [name, device ? 'device' : 'program'] as const,
    )
    const idle = [...(this.config.shell === false ? [] : [['shell', 'shell'] as const]), ...offered]
      .filter(([name]) => !running.some(one => one.name === name))
      .map(([name, kind]): ListedConsole => ({ name, kind, since: null, people: [] }))
    return [...running, ...idle].sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  /** Opens the devices that are not open, so that their output is kept even before a client joins. */
  openDevices(): void {
    for (const [name, { device }] of this.terminals)
      try {
        if (device !== undefined && this.find(name) === null) this.openDevice(name)
      } catch (error) {
        const { message, hint } = error as StackError
        if (this.deviceErrors.get(name) !== message)
          this.context.warn(
            'console.no-device',
            `${name}: ${message}${hint === undefined ? '' : `; ${hint}`}`,
          )
        this.deviceErrors.set(name, message)
      }
  }

  private openDevice(name: string): SharedSession {
    const { device, speed = DEFAULT_SPEED } = this.terminals.get(name)!
    const path = this.context.path(device!)
    const session = new SharedSession(
      { name, kind: 'device', owner: null, open: events => Terminal.forDevice(path, speed, events) },
      this.recorder,
    )
    this.deviceErrors.delete(name)
    return this.share(name, session)
  }

  /** @throws StackError */
  async join(client: ConsoleClient, request: ConsoleJoin): Promise<void> {
    const { command, watch } = request
    const name = command === undefined ? request.console : newName()
    if (isShell(name)) this.shell()
    else if (!this.terminals.has(name)) throw this.notFound(`${this.context.name} has no console "${name}"`)
    const detail = { console: name, ...(watch && { watch }), ...programOf(command) }
    await this.audited('join', detail, client, () => {
      const session = this.find(name) ?? this.start(name, client, request)
      session.join(client, request)
    })
  }

  /** @param given - the shell by default @throws StackError */
  async run(client: ConsoleClient, given: readonly string[] | undefined): Promise<void> {
    const shell = this.shell()
    const [name, command] = [newName(), given ?? shell]
    await this.audited('run', { console: name, ...programOf(command) }, client, () => {
      this.checkCapacity()
      this.add(new PipedCommand(name, this.program(name, command, 'dumb'), client, this.recorder))
    })
  }

  /** Acts only once the audit log has the action. */
  private async audited(
    action: string,
    detail: AuditDetail,
    client: ConsoleClient,
    operation: () => void,
  ): Promise<void> {
    const entry = await this.recorder.record(action, detail, client)
    try {
      if (client.isDone) throw new StackError('ERR_HANGUP', 'the client has left')
      operation()
    } catch (error) {
      this.context.audit?.failed(entry, (error as StackError).code ?? 'ERR_HOST')
      throw error
    }
  }

  private start(name: string, client: ConsoleClient, request: ConsoleJoin): SharedSession {
    const terminal = this.terminals.get(name)
    if (terminal?.device !== undefined) return this.openDevice(name)
    if (request.watch) throw this.notFound(`${name} has no session to watch`)
    if (terminal === undefined) this.checkCapacity()
    const command = terminal?.command ?? request.command ?? this.shell()
    const kind = terminal !== undefined ? 'program' : request.command === undefined ? 'shell' : 'command'
    const program = this.program(name, command, request.term ?? 'xterm')
    const size = request.size ?? DEFAULT_SIZE
    const shown = withoutSecrets(this.context.features, terminal?.command, [
      'services',
      'console',
      'terminals',
      name,
      'command',
    ])
    const open = (events: TerminalEvents) => Terminal.forProgram(program, size, events)
    const session = new SharedSession(
      { name, kind, command: shown ?? command, owner: client.peer, open },
      this.recorder,
    )
    return this.share(name, session)
  }

  private find(name: string): SharedSession | null {
    const session = this.shared.get(name)
    return session === undefined || session.hasEnded ? null : session
  }

  private share(name: string, session: SharedSession): SharedSession {
    this.shared.set(name, session)
    void session.ended.then(() => this.shared.get(name) === session && this.shared.delete(name))
    this.add(session)
    return session
  }

  private add(session: ConsoleSession): void {
    this.all.add(session)
    void session.ended.then(() => this.all.delete(session))
  }

  private program(name: string, command: readonly string[], term: string): TerminalProgram {
    // The node's own options for Node.js are not those of a user's programs.
    const { NODE_OPTIONS: _, ...inherited } = process.env
    const env = { ...inherited, TERM: term, PUTNEXT_NODE: this.context.name, PUTNEXT_CONSOLE: name }
    return { command, directory: this.context.path('.'), env }
  }

  /** @throws StackError `ERR_ACCESS` if the node file does not allow a shell */
  private shell(): readonly string[] {
    const { shell } = this.config
    if (shell !== false) return shell === true ? [process.env['SHELL'] || '/bin/sh'] : shell
    throw new StackError('ERR_ACCESS', `${this.context.name} offers no shell`, {
      hint: 'set services.console.shell to true, in its file or at its centre; "putnext console NODE list" shows its consoles',
    })
  }

  private checkCapacity(): void {
    if ([...this.all].filter(session => isShell(session.describe().name)).length < SESSIONS_MAX) return
    throw new StackError(
      'ERR_BUSY',
      `${this.context.name} runs ${SESSIONS_MAX} shells and commands already`,
      {
        hint: 'end one: "putnext console NODE list" shows them',
      },
    )
  }

  private notFound(message: string): StackError {
    const names = ['log', 'plumbing', ...this.list().map(({ name }) => name)]
    return new StackError('ERR_NOT_FOUND', message, { hint: `it has: ${names.join(', ')}` })
  }
}

/** Arguments may be secret, so only the transcript has them. */
const programOf = (command: readonly string[] | undefined): AuditDetail =>
  command === undefined ? {} : { program: shortText(command[0]!) }
