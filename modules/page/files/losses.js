// Finds in the journal when instances were lost, and when they came back.

const DRAWN_MAX = 1000; // of those that went before the journal

export const wasLost = entry => entry.Change === 'gone' && entry.Reason.includes('session');

// Returns [{entry, fromMs, toMs, wasDrained}], the oldest first. An instance is lost from the end of its host's session
// until it is back, or until a new one of its service replaces it. `missing`: so many more instances are expected now.
// The last ones that went count as lost then, however they went; the rest has no `entry`, and went before the journal.
export function findLosses(entries, missing = 0) {
  const absences = [];
  const last = new Map(); // by instance: its absence, or the entry that brought it
  const lostOf = new Map(); // by service: its lost instances that are still away
  const end = (absence, entry) => {
    absence.toMs = Math.min(absence.toMs, entry.TimeMs);
    lostOf.get(entry.Service)?.delete(absence);
  };
  for (const entry of entries.filter(({Kind}) => Kind === 'instance')) {
    const before = last.get(entry.instance);
    if (entry.Change === 'registered' || entry.Change === 'held') {
      const replaced = before?.toMs ? before : entry.Change === 'registered' && !before && lostOf.get(entry.Service)?.values().next().value;
      if (replaced) end(replaced, entry);
      last.set(entry.instance, entry);
    }
    const wasHeld = entry.Change === 'no longer held';
    if (wasHeld ? before?.Change === 'registered' : entry.Change !== 'gone' || before?.Change === 'held') continue;
    const wasDrained = ['draining', 'maintenance'].includes(entry.From);
    const absence = {entry, fromMs: entry.TimeMs, toMs: Infinity, wasDrained, isLost: wasHeld || wasLost(entry)};
    absences.push(absence);
    last.set(entry.instance, absence);
    if (absence.isLost) lostOf.set(entry.Service, (lostOf.get(entry.Service) ?? new Set()).add(absence));
  }
  const away = absences.filter(({toMs}) => toMs === Infinity);
  let unexplained = missing - away.filter(({isLost}) => isLost).length;
  for (const absence of away.toReversed()) absence.isLost ||= unexplained-- > 0;
  const older = Array.from({length: Math.min(DRAWN_MAX, Math.max(0, unexplained))}, () => ({fromMs: 0, toMs: Infinity}));
  return [...older, ...absences.filter(({isLost}) => isLost)];
}

export const countAway = losses => losses.filter(({toMs}) => toMs === Infinity).length;

// How many instances the overview's line says are missing.
export const missingOf = line => (line && !line.Problem ? Math.max(0, Math.max(1, line.Expected ?? 0) - line.Of) : 0);
