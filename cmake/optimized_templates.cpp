// Optimised copies of the library code in which an unoptimised program spends most of its time. The linker takes the
// first definition of an inline function or a template, so unoptimized.cmake puts this object before all others.
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

template class std::basic_string<char>;
template class std::basic_string_view<char>;
template class std::vector<std::string>;
template class std::set<std::string>;

// Those do not include member templates and free functions.
template std::string::basic_string(const char*, const std::allocator<char>&);
template std::string::basic_string(const std::string_view&, const std::allocator<char>&);
template bool std::operator==(const std::string&, const char*);
template std::string std::operator+(const std::string&, const std::string&);
template std::string std::operator+(const std::string&, const char*);
template std::string std::operator+(const char*, const std::string&);
template std::string std::operator+(std::string&&, const std::string&);
template std::string std::operator+(std::string&&, const char*);
template std::string std::operator+(std::string&&, std::string&&);
template struct std::less<std::string>;
template struct std::equal_to<std::string>;

namespace {

// Taking the address of a function emits it.
[[gnu::used]] bool (*const kEqualViews)(std::string_view, std::string_view) = &std::operator==
                                                                              <char, std::char_traits<char>>;
[[gnu::used]] bool (std::ranges::less::* const kLessViews)(const std::string_view&, const std::string_view&) const =
    &std::ranges::less::operator();

}  // namespace
