#!/usr/bin/env bash
# Checks that every row of the catalogue in docs/internals/reliability.md has a test whose name carries
# the row's id, or a line that says why it cannot apply; that each planted bug has its row in the
# table of rates; and that the documents know how many tests of a kind there are.
# Usage: scripts/check-reliability.sh [--rewrite] [DIRECTORY]
#   --rewrite   puts the files with tests, and the numbers, that there are now into the documents
# A name carries an id when it begins with it: C1_figure_8.scenario, "== C1_C2_x" of a planted bug,
# TEST_CASE("C1, C2: x"), def test_C1_C2_x; or ends with it, as a rule of the simulator: "x (C1)".
# Every finding is one line. Exit code 1 if there is one.
set -u
rewrite=0
if [ "${1:-}" = --rewrite ]; then
  rewrite=1
  shift
fi
root=$(cd "${1:-$(dirname "$0")/..}" && pwd) || exit 2

perl - "$root" "$rewrite" <<'PERL'
use strict;
use warnings;
my ($root, $rewrite) = @ARGV;
my $doc = "docs/internals/reliability.md";
my $id = qr/[VCSMRKHLDG]\d+/;
my (%tests, @findings);

sub text_of {
  open(my $in, "<", $_[0]) or die "$_[0]: $!\n";
  local $/;
  return scalar <$in>;
}

sub note {
  my ($ids, $file) = @_;
  $tests{$_}{$file} = 1 for $ids =~ /$id/g;
}

for my $path (glob("$root/test/scenarios/*/*.scenario")) {
  my ($file) = $path =~ m{([^/]+)$};
  note($1, $file) if $file =~ /^((?:${id}_)+)/;
}
for my $path (glob("$root/test/mutants/*.mutants")) {
  my $text = text_of($path);
  note($2, "$1.mutant") while $text =~ /^== (((?:${id}_)+)\w+)$/mg;
}
for my $path (glob("$root/test/*/*_test.cpp $root/test/*/*/*_test.cpp")) {
  my ($file) = $path =~ m{/test/([^/]+/.+)$};
  my $text = text_of($path);
  note($1, $file) while $text =~ /TEST_CASE(?:\(|_FIXTURE\(\s*\w+,)\s*"((?:$id(?:, )?)+):/g;
}
for my $path (glob("$root/test/e2e/*_test.py")) {
  my ($file) = $path =~ m{([^/]+)$};
  my $text = text_of($path);
  note($1, $file) while $text =~ /\bdef test_((?:${id}_)+)/g;
}
for my $path (glob("$root/{cmd,test}/sim/*.cpp $root/{cmd,test}/sim/*/*.cpp")) {
  my ($file) = $path =~ m{/(?:cmd|test)/sim/(.+)$};
  my $text = text_of($path);
  note($1, "sim/$file") while $text =~ /"[^"\n]*\(((?:$id(?:, )?)+)\)"/g;
}

# How many there are, and the words in which a document says so: N is the number.
my $bugs = join("", map { text_of($_) } glob("$root/test/mutants/*.mutants"));
my $seeds = text_of("$root/test/sim/CMakeLists.txt");
my @stories = glob("$root/test/scenarios/*/*.scenario");
my @planted = $bugs =~ /^== (\w+)$/mg;
my @seen_by_vizor = $bugs =~ /^vizor /mg;

# Slow builds play fewer.
sub played {
  return (sort { $b <=> $a } $seeds =~ /set\($_[0] (\d+)\)/g)[0] // 0;
}

my $checks = "docs/reference/invariants.md";
my @numbers = (
  [$doc, "N scenarios in `test/scenarios`", scalar(@stories)],
  [$doc, "N mutants in `test/mutants`", scalar(@planted)],
  [$doc, "must detect N of the mutants", scalar(@seen_by_vizor)],
  [$doc, "N seeds on the disk model", played("seeds")],
  [$doc, "N seeds on real storage", played("seeds_storage")],
  [$checks, "Of the bugs in `test/mutants`, N break a property", scalar(@seen_by_vizor)],
  [$checks, "The suite `sim-full` plays N of them", played("seeds_stream")]);

my %documents;
for (@numbers) {
  my ($file, $words, $count) = @$_;
  my $text = \($documents{$file} //= text_of("$root/$file"));
  1 while $count =~ s/^(\d+)(\d{3})/$1,$2/;
  my ($before, $after) = map { quotemeta =~ s/\\ /\\s+/gr } split(/\bN\b/, $words, 2);
  if ($$text !~ /$before\K\d[\d,]*(?=$after)/) {
    push(@findings, "$file:1: it does not say \"" . $words =~ s/\bN\b/$count/r . "\"");
  } elsif ($& ne $count) {
    my $line = 1 + (substr($$text, 0, $-[0]) =~ tr/\n//);
    push(@findings, "$file:$line: there are $count, not $&; run this with --rewrite") if !$rewrite;
    substr($$text, $-[0], length($&)) = $count;
  }
}

my %rates = map { $_ => 1 } $documents{$doc} =~ /^\| `(\w+)` \| \d+ \| \d* \|$/mg;
for my $bug (@planted) {
  push(@findings, "$doc:1: $bug has no row in the table of rates; test/mutants/run.sh measures it")
    if !delete $rates{$bug};
}
push(@findings, "$doc:1: $_ is planted no more; take its row out of the table of rates")
  for sort keys %rates;

my (%rows, @lines);
my $number = 0;
for my $line (split(/\n/, $documents{$doc})) {
  ++$number;
  my $where = "$doc:$number";
  if ($line =~ /^\| ($id) \| ([^|]*) \| ([^|]*) \|$/) {
    my ($row, $title, $shown) = ($1, $2, $3);
    push(@findings, "$where: $row has two rows") if $rows{$row}++;
    my ($reason) = $shown =~ /(Cannot apply: .+)$/;
    (my $named = $shown) =~ s/Cannot apply: .*//;
    my @files = $named =~ /`([^`]+)`/g;
    if ($rewrite) {
      my $found = join(", ", map { "`$_`" } sort keys %{$tests{$row} // {}});
      $line = "| $row | $title | " . join("; ", grep { length } $found, $reason // "") . " |";
    } else {
      for my $file (@files) {
        push(@findings, "$where: no test of $row is in $file any more; run this with --rewrite")
          if !($tests{$row} // {})->{$file};
      }
    }
    push(@findings, "$where: $row has neither a test nor a line why it cannot apply")
      if !$tests{$row} && !$reason;
  }
  push(@lines, $line);
}
for my $row (sort keys %tests) {
  push(@findings, "$doc:1: there is no row $row, but a test in " . join(", ", sort keys %{$tests{$row}}))
    if !$rows{$row};
}
push(@findings, "$doc:1: there are no rows at all") if !%rows;
if ($rewrite) {
  $documents{$doc} = join("\n", @lines) . "\n";
  for my $file (keys %documents) {
    open(my $out, ">", "$root/$file") or die "$file: $!\n";
    print $out $documents{$file};
  }
}
print "$_\n" for @findings;
printf("reliability: %d rows, %d of them with tests, %d finding(s)\n",
       scalar(keys %rows), scalar(grep { $tests{$_} } keys %rows), scalar(@findings));
exit(@findings ? 1 : 0);
PERL
