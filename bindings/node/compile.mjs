// Builds libquorumlock.node beside this file. npm runs it when you install from a clone or a git URL.
// CMAKE_ARGS adds options for CMake, and CMAKE_BUILD_PARALLEL_LEVEL limits the number of compilers.
import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import { cpus, totalmem } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

const here = dirname(fileURLToPath(import.meta.url))
// npm runs this twice for a git URL. The second run finds the first one's work here.
const build = join(here, '../../build/npm')

/** @param {string} message @returns {never} */
function fail(message) {
  console.error(message)
  process.exit(1)
}

/** @param {string} program */
const has = (program) => spawnSync(program, ['--version']).status === 0

/** @param {string[]} options */
const cmake = (...options) => spawnSync('cmake', options, { stdio: ['ignore', 2, 2] }).status === 0

// This file avoids new syntax and imports of new functions, so that Node.js 12 gets as far as this message.
if (parseInt(process.versions.node) < 26) fail(`quorumlock needs Node.js 26 or newer, not ${process.versions.node}`)
if (process.platform === 'win32') {
  fail('quorumlock cannot be built on Windows. Install the package for win32-x64, which `tools/package --all` makes on Linux')
}
if (!has('cmake')) fail('quorumlock cannot be built without CMake 4.4 or newer. Install it, for example with pip')
const generator = process.env.CMAKE_GENERATOR || (has('ninja') ? 'Ninja' : has('make') && 'Unix Makefiles')
if (!generator) fail('quorumlock cannot be built without make or ninja. Install the package make')

const configure = () => spawnSync('cmake', ['-S', join(here, '../package'), '-B', build, '-G', generator,
  '-DCMAKE_BUILD_TYPE=Release', `-DQUORUMLOCK_NODE=${process.execPath}`,
  ...(process.env.CMAKE_ARGS || '').split(/\s+/).filter(Boolean)], { encoding: 'utf8' })
const used = fs.existsSync(build)
let configured = configure()
if (configured.status !== 0) {
  // The directory may come from another machine or path. A failed attempt must not decide the next one.
  fs.rmSync(build, { recursive: true, force: true })
  if (used) configured = configure()
}
if (configured.status !== 0) fail((/quorumlock cannot be built.*/.exec(configured.stderr) || [configured.stderr])[0])

// A compiler takes up to 1 GB.
const jobs = process.env.CMAKE_BUILD_PARALLEL_LEVEL || Math.max(1, Math.min(cpus().length, totalmem() / 2 ** 30 | 0))
if (!cmake('--build', build, '--parallel', String(jobs))) fail('quorumlock: the build failed')
for (const name of ['libquorumlock.node', 'licenses']) {
  fs.rmSync(join(here, name), { recursive: true, force: true }) // A running program may have the old file mapped.
  fs.cpSync(join(build, 'quorumlock/bindings', name), join(here, name), { recursive: true })
}
