// Writes numbers, times and commands for people.

import {UNSEEN, escapeCharacter} from './dom.js';

const DNS_DEFAULT = '127.0.0.1:8600';

let clockAhead = 0; // The agent's clock counts; the browser's may be wrong.

export const now = () => Date.now() + clockAhead;

export function setClock(agentMs) {
  if (Math.abs(agentMs - now()) > 1000) clockAhead = agentMs - Date.now();
}

const numbers = new Intl.NumberFormat('en');
const twoDigits = value => String(value).padStart(2, '0');

export const number = value => numbers.format(value);
export const count = (value, noun) => `${number(value)} ${noun}${value === 1 ? '' : 's'}`;
export const spelled = value => ['no', 'one', 'two', 'three', 'four', 'five', 'six', 'seven', 'eight', 'nine'][value] ?? number(value);
export const sentence = text => text.charAt(0).toUpperCase() + text.slice(1);

export function minuteOf(ms) {
  const time = new Date(ms);
  return `${twoDigits(time.getHours())}:${twoDigits(time.getMinutes())}`;
}

// "14:05:09"; on another day "2026-03-01 14:05".
export function clock(ms) {
  const time = new Date(ms);
  if (time.toDateString() === new Date(now()).toDateString()) return `${minuteOf(ms)}:${twoDigits(time.getSeconds())}`;
  return `${time.getFullYear()}-${twoDigits(time.getMonth() + 1)}-${twoDigits(time.getDate())} ${minuteOf(ms)}`;
}

export function duration(ms) {
  const seconds = Math.max(0, Math.round(ms / 1000));
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 2 * 3600) return `${Math.floor(seconds / 60)} min`;
  if (seconds < 2 * 86400) return `${Math.floor(seconds / 3600)} h`;
  return `${Math.floor(seconds / 86400)} days`;
}

export function bytes(size) {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, size)) / 10));
  return power === 0 ? count(size, 'byte') : `${(size / 1024 ** power).toFixed(1)} ${' KMGT'[power]}iB`;
}

// The command that looks up a name at the DNS server that listens on `dns`.
export function lookup(name, dns = DNS_DEFAULT) {
  const server = dns.replace(/^0\.0\.0\.0:/, '127.0.0.1:').replace('[::]:', '[::1]:');
  const flag = server && server !== DNS_DEFAULT && `--dns-addr ${shellWord(server)}`;
  return ['roster resolve', flag, name.startsWith('-') && '--', shellWord(name)].filter(Boolean).join(' ');
}

// Quotes a word so that bash and zsh read exactly this text.
export function shellWord(text) {
  if (/^[\w.+:@/,%-]+$/.test(text)) return text;
  if (!/[\n\t]/.test(text) && text.search(UNSEEN) < 0) return `'${text.replaceAll("'", "'\\''")}'`;
  const escaped = text.replace(/['\\]/g, '\\$&').replace(/[\n\t]/g, escapeCharacter).replace(UNSEEN, escapeCharacter);
  return `$'${escaped}'`;
}
