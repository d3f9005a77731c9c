// story.h - what becomes of things in the course of one migration, read ahead before its first statement is judged.
//
// A statement alone says too little: what is dropped may be created anew three lines below, and what is taken away in a
// transaction that gives it back is never missed by anybody. Pure; refers to the meanings that it was made of.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "migration/sql/meaning.h"

namespace syzygy {

class Story {
 public:
  // REQUIRES: names as qualify() leaves them. `migration` outlives the story.
  Story(const std::vector<Meaning>& migration, bool no_transaction);

  // Created here and dropped again: nobody's, as a temporary table is. So is a routine that is created OR REPLACEd
  // first: a helper, written so that the file can run twice.
  [[nodiscard]] bool passes(const ObjectName& object) const;
  // A DROP TRIGGER whose trigger is created again later: CREATE OR REPLACE TRIGGER, as older servers need it. So with a
  // function that only triggers call.
  [[nodiscard]] bool is_replaced(const Action& dropped) const;
  // It acts on what the migration drops, or renames away, and then creates anew under the same name (a routine with the
  // same arguments), or on what stands on that. Triggers are not told here.
  [[nodiscard]] bool is_made_anew(const Action& action) const;
  // The statement that makes anew what this action drops; nullptr: none does.
  [[nodiscard]] const Meaning* made_anew_by(const Action& dropped) const;
  // What gives back, in the same transaction, what this action takes away: the default that is set again, the
  // constraint, the type or view of that name. And the other way round of triggers and row security that are off
  // meanwhile. Nullptr: nothing does.
  [[nodiscard]] const Action* given_back_by(const Action& action) const;
  // It is made of a table that the migration drops afterwards (a copy, LIKE), as a move to another schema or name would
  // make it; or it is the schema that was created for that.
  [[nodiscard]] bool takes_place_of_dropped(const ObjectName& object) const;
  // The migration turns row level security on for that table.
  [[nodiscard]] bool secures(const ObjectName& table) const;
  // It grants rights to the relation, or to all of its schema; it creates a unique index on it.
  [[nodiscard]] bool grants(const ObjectName& relation) const;
  [[nodiscard]] bool keys(const ObjectName& relation) const;

 private:
  struct Moment {
    const Action* action = nullptr;
    const Meaning* statement = nullptr;
    std::size_t transaction = 0;
  };
  struct Anew {
    std::string on;    // of an index or policy: the table, where the statement says it
    std::string type;  // of a routine: what it takes
    const Meaning* by = nullptr;

    [[nodiscard]] bool is(const Anew& other) const;
  };

  static std::vector<Moment> moments_of(const std::vector<Meaning>& migration, bool no_transaction);
  static Anew anew_of(const Action& action);
  void find_anew(const std::vector<Moment>& moments);
  void find_passing(const std::vector<Moment>& moments);
  void find_given_back(const std::vector<Moment>& moments, bool things_go);
  void find_heirs(const std::vector<Meaning>& migration);

  std::set<std::string> passing_;                  // by key_of()
  std::set<std::string> replaced_;                 // triggers, their functions
  std::map<std::string, std::vector<Anew>> anew_;  // by key_of()
  std::unordered_map<const Action*, const Action*> back_;
  std::set<std::string> secured_;  // tables, by key_of()
  std::set<std::string> granted_;  // the same
  std::set<std::string> keyed_;    // the same
  std::set<std::string> heirs_;    // tables and schemas, by key_of()
};

}  // namespace syzygy
